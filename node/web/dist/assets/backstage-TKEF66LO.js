import{a,b,c}from"./chunk-6VVAG3GP.js";import"./chunk-2C3JAG64.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
