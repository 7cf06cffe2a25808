import{a,b}from"./chunk-WZW4P6FF.js";import"./chunk-GPK3QH3Z.js";export{a as CatchUpBar,b as Earlier};
