import{a,b}from"./chunk-FPCAAZF4.js";import"./chunk-CGKZP5AJ.js";export{a as CatchUpBar,b as Earlier};
