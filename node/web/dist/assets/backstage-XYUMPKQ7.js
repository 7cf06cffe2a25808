import{a,b,c}from"./chunk-JRVQZZML.js";import"./chunk-YVUOS2GG.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
