import{a,b}from"./chunk-N7IEHMUI.js";import"./chunk-43ZOUM43.js";export{a as CatchUpBar,b as Earlier};
