import{a,b,c}from"./chunk-EOODYSKN.js";import"./chunk-5YHDPSAJ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
