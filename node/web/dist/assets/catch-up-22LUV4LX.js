import{a,b}from"./chunk-RHLQXBTW.js";import"./chunk-MKISYEJR.js";export{a as CatchUpBar,b as Earlier};
