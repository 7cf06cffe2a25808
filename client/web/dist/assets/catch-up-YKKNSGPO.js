import{a,b}from"./chunk-JAVKCVQ3.js";import"./chunk-YI6TCKRN.js";export{a as CatchUpBar,b as Earlier};
