import{a,b,c}from"./chunk-7DCDKILJ.js";import"./chunk-2HEQOGC3.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
