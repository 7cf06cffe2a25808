import{a,b,c}from"./chunk-HBUKSTGI.js";import"./chunk-O3EFNLNY.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
