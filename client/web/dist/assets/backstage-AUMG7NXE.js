import{a,b,c}from"./chunk-DHEEV24F.js";import"./chunk-CDUUE3VP.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
