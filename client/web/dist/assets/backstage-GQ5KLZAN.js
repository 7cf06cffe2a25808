import{a,b,c}from"./chunk-HKQWH7GF.js";import"./chunk-LWYM2VBV.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
