import{a,b,c}from"./chunk-ZHLT526V.js";import"./chunk-QMKFOSGE.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
