import{a,b,c}from"./chunk-MWHBRBTW.js";import"./chunk-SEXN4XWN.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
