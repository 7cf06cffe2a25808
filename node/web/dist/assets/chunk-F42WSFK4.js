import{wa as r,xa as o}from"./chunk-GPK3QH3Z.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
