import{a,b,c}from"./chunk-AS7VIE3N.js";import"./chunk-3J4M5RXP.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
