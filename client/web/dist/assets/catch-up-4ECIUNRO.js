import{a,b}from"./chunk-AXZDN6ID.js";import"./chunk-MAAPPDHM.js";export{a as CatchUpBar,b as Earlier};
