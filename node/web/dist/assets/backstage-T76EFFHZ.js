import{a,b,c}from"./chunk-6WWSYCIO.js";import"./chunk-GPK3QH3Z.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
