import{a,b,c}from"./chunk-ADOHWAS3.js";import"./chunk-LKEKGI62.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
