import{a,b,c}from"./chunk-N5YMRKKP.js";import"./chunk-YBDBZCE7.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
