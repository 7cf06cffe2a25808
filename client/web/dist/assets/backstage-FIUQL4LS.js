import{a,b,c}from"./chunk-CLEYBTHH.js";import"./chunk-LBSBSTHJ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
