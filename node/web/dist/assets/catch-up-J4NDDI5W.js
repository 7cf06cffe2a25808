import{a,b}from"./chunk-YZ3HOTTC.js";import"./chunk-2HEQOGC3.js";export{a as CatchUpBar,b as Earlier};
