import{a,b}from"./chunk-GSEFN5FP.js";import"./chunk-DO2LPQBM.js";export{a as CatchUpBar,b as Earlier};
