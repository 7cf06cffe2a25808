import{a,b}from"./chunk-L72Z722H.js";import"./chunk-THGPBU4T.js";export{a as CatchUpBar,b as Earlier};
