import{a,b,c}from"./chunk-5KYOVHO7.js";import"./chunk-U42HVZ4N.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
