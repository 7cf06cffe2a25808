import{a,b}from"./chunk-6WOCISWE.js";import"./chunk-IPLLTKL5.js";export{a as CatchUpBar,b as Earlier};
