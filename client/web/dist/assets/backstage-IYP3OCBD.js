import{a,b,c}from"./chunk-7R2PHX2I.js";import"./chunk-CGSIM7MQ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
