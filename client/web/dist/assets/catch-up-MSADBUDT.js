import{a,b}from"./chunk-4ABZWU3O.js";import"./chunk-QSZSMYP4.js";export{a as CatchUpBar,b as Earlier};
