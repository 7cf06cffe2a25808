import{a,b,c}from"./chunk-3JJD74P5.js";import"./chunk-DJ7IKV6X.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
