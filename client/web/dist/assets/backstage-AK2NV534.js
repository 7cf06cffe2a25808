import{a,b,c}from"./chunk-IVII7ZC7.js";import"./chunk-PIMNBIZK.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
