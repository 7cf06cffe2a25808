import{a,b,c}from"./chunk-HTXKTF2A.js";import"./chunk-M5N7LDHX.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
