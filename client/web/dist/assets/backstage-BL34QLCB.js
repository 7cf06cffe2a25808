import{a,b,c}from"./chunk-4PRB2FR3.js";import"./chunk-RINY3WI4.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
