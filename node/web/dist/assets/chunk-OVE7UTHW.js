import{ja as r,ka as o}from"./chunk-7N777RS2.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
