import{a,b,c}from"./chunk-55377ICV.js";import"./chunk-S4TB25FV.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
