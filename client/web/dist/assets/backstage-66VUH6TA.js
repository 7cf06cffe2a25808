import{a,b,c}from"./chunk-KTUG3JAJ.js";import"./chunk-HBKMJS6O.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
