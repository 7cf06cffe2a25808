import{a,b,c}from"./chunk-37WHK5DK.js";import"./chunk-E2DWLJXH.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
