import{a,b,c}from"./chunk-VD5KDAQX.js";import"./chunk-YOWDQRZQ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
