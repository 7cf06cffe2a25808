import{a,b,c}from"./chunk-HNPWFH7H.js";import"./chunk-G3L2ILTE.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
