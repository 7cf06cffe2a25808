import{g as a,h as b}from"./chunk-JNMZUD6O.js";import"./chunk-5YHDPSAJ.js";export{b as Graph,a as pollMs};
