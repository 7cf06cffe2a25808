import{a,b,c}from"./chunk-TDSJEHAA.js";import"./chunk-QSZSMYP4.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
