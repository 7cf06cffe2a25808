import{a,b}from"./chunk-L6KN6WWV.js";import"./chunk-RBW4NOWH.js";export{a as CatchUpBar,b as Earlier};
