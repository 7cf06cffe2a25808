import{a,b,c}from"./chunk-3ACZXZGU.js";import"./chunk-FYMXTFCM.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
