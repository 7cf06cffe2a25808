import{g as a,h as b}from"./chunk-IKAQQ77R.js";import"./chunk-S4TB25FV.js";export{b as Graph,a as pollMs};
