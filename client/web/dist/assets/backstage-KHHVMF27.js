import{a,b,c}from"./chunk-COXWSVZL.js";import"./chunk-YI6TCKRN.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
