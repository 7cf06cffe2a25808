import{a,b}from"./chunk-D544PTRJ.js";import"./chunk-YPUW37VP.js";export{a as CatchUpBar,b as Earlier};
