import{a,b,c}from"./chunk-ELYTTDGA.js";import"./chunk-YIV7BVCE.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
