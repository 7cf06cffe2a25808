import{g as a,h as b}from"./chunk-P6UA6RQL.js";import"./chunk-CDUUE3VP.js";export{b as Graph,a as pollMs};
