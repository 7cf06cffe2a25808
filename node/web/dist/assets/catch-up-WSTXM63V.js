import{a,b}from"./chunk-HIHIF7UU.js";import"./chunk-M3DU35MS.js";export{a as CatchUpBar,b as Earlier};
