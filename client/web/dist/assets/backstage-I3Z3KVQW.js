import{a,b,c}from"./chunk-S4L4XRQW.js";import"./chunk-LPXGYID4.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
