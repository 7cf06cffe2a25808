import{a,b,c}from"./chunk-ZO5JITDK.js";import"./chunk-YQNVKAGG.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
