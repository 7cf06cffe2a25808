import{a,b}from"./chunk-MTYCIO3C.js";import"./chunk-OMGD4TSU.js";export{a as CatchUpBar,b as Earlier};
