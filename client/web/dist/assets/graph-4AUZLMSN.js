import{g as a,h as b}from"./chunk-LK733EAY.js";import"./chunk-MAAPPDHM.js";export{b as Graph,a as pollMs};
