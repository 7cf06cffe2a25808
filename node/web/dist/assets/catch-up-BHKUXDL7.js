import{a,b}from"./chunk-4VVIJJJV.js";import"./chunk-YVUOS2GG.js";export{a as CatchUpBar,b as Earlier};
