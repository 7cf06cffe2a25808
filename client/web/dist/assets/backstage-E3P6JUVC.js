import{a,b,c}from"./chunk-F5RTNCE7.js";import"./chunk-43ZOUM43.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
