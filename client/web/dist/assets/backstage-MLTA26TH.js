import{a,b,c}from"./chunk-7I3S7BFP.js";import"./chunk-AEUF6UY2.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
