import{a,b,c}from"./chunk-HXAPRLME.js";import"./chunk-UXOB5IOD.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
