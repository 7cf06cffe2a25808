import{a,b,c}from"./chunk-PZFEGATV.js";import"./chunk-EFLX6REC.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
