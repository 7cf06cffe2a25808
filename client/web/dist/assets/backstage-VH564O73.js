import{a,b,c}from"./chunk-4QFAGQGA.js";import"./chunk-MAAPPDHM.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
