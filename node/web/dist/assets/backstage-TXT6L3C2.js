import{a,b,c}from"./chunk-USPV2MB2.js";import"./chunk-ZIOM5IH5.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
