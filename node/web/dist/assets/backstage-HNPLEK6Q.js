import{a,b,c}from"./chunk-464IITJW.js";import"./chunk-THGPBU4T.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
