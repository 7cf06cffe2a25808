import{a,b,c}from"./chunk-FWX7OALL.js";import"./chunk-M3DU35MS.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
