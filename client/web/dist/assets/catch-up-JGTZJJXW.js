import{a,b}from"./chunk-3MPXCK77.js";import"./chunk-RFFSZG7S.js";export{a as CatchUpBar,b as Earlier};
