import{a,b,c}from"./chunk-6SJZXOJR.js";import"./chunk-CGKZP5AJ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
