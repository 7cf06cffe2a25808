import{a,b}from"./chunk-UHIQ2UMM.js";import"./chunk-XVI4NBYF.js";export{a as CatchUpBar,b as Earlier};
