import{a,b,c}from"./chunk-L75XOVXO.js";import"./chunk-7N777RS2.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
