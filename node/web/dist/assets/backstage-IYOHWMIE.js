import{a,b,c}from"./chunk-TZIYWNHE.js";import"./chunk-IDNEIR6P.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
