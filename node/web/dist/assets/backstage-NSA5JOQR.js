import{a,b,c}from"./chunk-A7SMOJAE.js";import"./chunk-E2MHL74Z.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
