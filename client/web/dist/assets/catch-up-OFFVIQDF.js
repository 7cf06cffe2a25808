import{a,b}from"./chunk-XQH45O3G.js";import"./chunk-FYMXTFCM.js";export{a as CatchUpBar,b as Earlier};
