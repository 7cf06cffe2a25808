import{a,b,c}from"./chunk-OXXXGAHO.js";import"./chunk-YPUW37VP.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
